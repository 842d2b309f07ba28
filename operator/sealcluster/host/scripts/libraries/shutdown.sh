# shutdown_blocked: does a program keep the host from shutting down? apt and rpm do while they install packages.
shutdown_blocked() {
	case $(timeout 10 loginctl show-session -p BlockInhibited 2>/dev/null) in
	*shutdown*) return 0 ;;
	esac
	return 1
}
