package programs

// upgradeSteps are the changes that docs/CHANGELOG.md asks of a program of the last release. The test
// applies them to the frozen programs, which never change.
var upgradeSteps []upgradeStep

// upgradeStep is one edit that users must make to their programs.
type upgradeStep struct {
	changelog string   // words with which the changelog asks for the edit
	programs  []string // folders in testdata
	old, new  string
}
