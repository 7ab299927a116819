package stats

import "strconv"

// ExpositionType is the Content-Type of an Exposition.
const ExpositionType = "text/plain; version=0.0.4; charset=utf-8"

// Exposition accumulates metrics in the Prometheus text format.
type Exposition []byte

// Begin starts a metric. All of its samples must follow before the next metric.
func (e *Exposition) Begin(name, help, kind string) {
	*e = append(*e, "# HELP "+name+" "+help+"\n# TYPE "+name+" "+kind+"\n"...)
}

// Sample adds a value. labels is empty, or already escaped, as in a="b",c="d".
func (e *Exposition) Sample(name, labels string, value float64) {
	b := append(*e, name...)
	if labels != "" {
		b = append(append(append(b, '{'), labels...), '}')
	}
	*e = append(strconv.AppendFloat(append(b, ' '), value, 'g', -1, 64), '\n')
}
