package overview

// Kinds returns the kind of each check.
func Kinds() (all []Kind) {
	for _, c := range checks {
		all = append(all, c.kind)
	}
	return all
}
