package proc

// PatientDrill lets a guide's drill wait for events, where a reader waits for a few seconds.
const PatientDrill = `
drillSays() { grep -qs "$1" "$TMPDIR/drill.log"; }
awaitDrill() { until drillSays "$1"; do kill -0 $! || { cat "$TMPDIR/drill.log"; return 1; }; sleep 0.1; done; }

startDrill() { exec kgs cluster drill "$@" --duration 4m --timeout 1m 2>"$TMPDIR/drill.log"; }
awaitLoad() { awaitDrill 'The leader is'; }
endDrill() {
	awaitDrill 'The new leader is'
	kill $!
	wait $! || { cat "$TMPDIR/drill.log"; return 1; }
}
`
