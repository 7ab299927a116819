package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/config"
)

// settingFlags holds the flags for the settings of a stream or a group.
type settingFlags struct {
	config.FlagGroup
	all   []admin.Setting
	unset []string
}

func newSettingFlags(all []admin.Setting) *settingFlags {
	f := &settingFlags{FlagGroup: newFlagGroup("Settings"), all: all}
	for _, s := range all {
		switch {
		case s.Values == "":
			f.Flags.Bool(s.Flag, false, s.Usage)
		case s.Option == "FILTER":
			f.Flags.StringArray(s.Flag, nil, s.Usage)
		default:
			f.Flags.String(s.Flag, "", s.Usage)
		}
	}
	return f
}

// withUnset adds --unset, and makes at least one flag required.
func (f *settingFlags) withUnset() *settingFlags {
	f.Flags.StringSliceVar(&f.unset, "unset", nil, "`names` of the settings to turn off")
	return f
}

func (f *settingFlags) parse() (change admin.Settings, _ error) {
	for _, name := range f.unset {
		i := slices.IndexFunc(f.all, func(s admin.Setting) bool {
			return s.Flag == strings.TrimPrefix(name, "--") || strings.EqualFold(s.Option, name)
		})
		if i < 0 {
			return change, usageError{fmt.Errorf("--unset: %q is not a setting, such as %s", name, f.all[0].Flag)}
		}
		change.Unset = append(change.Unset, display.Text(f.all[i].Option))
	}
	for _, s := range f.all {
		flag := f.Flags.Lookup(s.Flag)
		if !flag.Changed {
			continue
		}
		texts := []string{flag.Value.String()}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			texts = list.GetSlice()
		}
		for _, text := range texts {
			values, err := parseSetting(s.Values, text)
			if err != nil {
				return change, usageError{fmt.Errorf("--%s %q %w", s.Flag, text, err)}
			}
			change.Add(s, values)
		}
	}
	if f.Flags.Lookup("unset") != nil && change.IsEmpty() {
		return change, usageError{errors.New("name at least one setting; --help lists them")}
	}
	return change, nil
}

// parseSetting converts a flag's text as admin.Setting.Values describes.
func parseSetting(kinds, text string) (_ []display.Text, err error) {
	var n int64
	switch kinds {
	case "", "t":
		return []display.Text{display.Text(text)}, nil
	case "n":
		n, err = strconv.ParseInt(text, 10, 64)
		if err != nil || n < 0 {
			err = errors.New("must be a whole number, without separators")
		}
	case "b":
		n, err = config.ParseSize(text)
	case "d":
		var d time.Duration
		d, err = parseLength(strings.TrimSpace(text))
		n = d.Milliseconds()
	case "n/d":
		count, window, err := parseRate(text)
		return []display.Text{display.Text(fmt.Sprint(count)), display.Text(fmt.Sprint(window.Milliseconds()))}, err
	case "d,d":
		text = strings.Replace(text, " to ", ",", 1) // as group info prints it
		fallthrough
	default:
		left, right, ok := strings.Cut(text, kinds[1:2])
		if !ok {
			return nil, fmt.Errorf("must have two parts, separated by %q", kinds[1:2])
		}
		first, firstErr := parseSetting(kinds[:1], left)
		second, secondErr := parseSetting(kinds[2:], right)
		return append(first, second...), cmp.Or(firstErr, secondErr)
	}
	return []display.Text{display.Text(strconv.FormatInt(n, 10))}, err
}
