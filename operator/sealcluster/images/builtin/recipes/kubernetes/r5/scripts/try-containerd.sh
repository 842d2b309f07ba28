#!/usr/bin/env bash
# try-containerd.sh RENDERED_CONFIG SCRATCH_FOLDER: fails if init-cri.sh would refuse containerd's configuration on this
# host. SealCluster runs it before it drains the host. It writes only to the folder.
. ./common.sh
. ./stage-containerd.sh

# The values that depend on the host do not matter to the check.
sed 's/restrict_oom_score_adj = "auto"/restrict_oom_score_adj = false/' "$1" >"$2/config.new"
stage_configuration "$2/config.new" "$2/next"
