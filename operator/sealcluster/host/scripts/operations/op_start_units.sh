# Starts stopped or failed services, in order.
# Inputs: units
for unit in $units; do
	systemctl reset-failed "$unit.service" 2>/dev/null
	output=$(systemctl start "$unit.service" 2>&1) || fail "starting $unit: $output: $(journalctl -u "$unit" -n 5 --no-pager -o cat 2>/dev/null | tr '\n' ' ')"
done
