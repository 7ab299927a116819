// Package numeral detects numbers whose value depends on the writer's locale, such as 10.000.
//
// Imported by the packages that read settings and forms.
package numeral
