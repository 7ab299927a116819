package main

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/duration"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/xq/plan"
)

// settingFlags holds the flags for the settings of a stream or a group.
type settingFlags struct {
	config.FlagGroup
	all   queueopts.Table
	unset []string
}

func newSettingFlags(all queueopts.Table) *settingFlags {
	f := &settingFlags{FlagGroup: newFlagGroup("Settings"), all: all}
	for o, i := range all.Values {
		switch v := o.Values[i]; {
		case v.Flag == "":
		case v.Kind == queueopts.Switch:
			f.Flags.Bool(v.Flag, false, v.Usage)
		case o == queueopts.Filter:
			f.Flags.StringArray(v.Flag, nil, v.Usage)
		default:
			f.Flags.String(v.Flag, "", v.Usage)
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
		named := f.all.Find(name)
		for o, i := range f.all.Values {
			if flag := o.Values[i].Flag; flag != "" && flag == strings.TrimPrefix(name, "--") {
				named = o
			}
		}
		if named == nil {
			return change, usageError{fmt.Errorf("--unset: %q is not a setting, such as %s", name, f.all[0].Values[0].Flag)}
		}
		change.Unset = append(change.Unset, display.Text(named.Token))
	}
	for o, i := range f.all.Values {
		flag := f.Flags.Lookup(o.Values[i].Flag)
		if flag == nil || !flag.Changed {
			continue
		}
		texts := []string{flag.Value.String()}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			texts = list.GetSlice()
		}
		for _, text := range texts {
			values, err := parseSetting(o, i, text)
			if err != nil {
				return change, usageError{fmt.Errorf("--%s %q %w", flag.Name, text, err)}
			}
			change.Add(o, i, values)
		}
	}
	if f.Flags.Lookup("unset") != nil && change.IsEmpty() {
		return change, usageError{errors.New("name at least one setting; --help lists them")}
	}
	return change, nil
}

// parseSetting converts the text of the flag for an option's i-th value, or for both values.
func parseSetting(o *queueopts.Option, i int, text string) ([]display.Text, error) {
	switch o.Separator {
	case "":
		value, err := parseSettingValue(o.Values[i], text)
		return []display.Text{value}, err
	case "/":
		count, window, err := parseRate(text)
		return []display.Text{display.Text(fmt.Sprint(count)), display.Text(fmt.Sprint(window.Milliseconds()))}, err
	case ",":
		text = strings.Replace(text, " to ", ",", 1) // as group info prints it
	}
	left, right, ok := strings.Cut(text, o.Separator)
	if !ok {
		return nil, fmt.Errorf("must have two parts, separated by %q", o.Separator)
	}
	first, firstErr := parseSettingValue(o.Values[0], left)
	second, secondErr := parseSettingValue(o.Values[1], right)
	values, err := []display.Text{first, second}, cmp.Or(firstErr, secondErr)
	if err == nil && o.Token == "BACKOFF" {
		firstMs, _ := strconv.ParseInt(string(first), 10, 64) // parseSettingValue has formatted both
		longestMs, _ := strconv.ParseInt(string(second), 10, 64)
		err = plan.CheckBackoff(firstMs, longestMs)
	}
	return values, err
}

func parseSettingValue(v queueopts.Value, text string) (_ display.Text, err error) {
	var n int64
	switch v.Kind {
	case queueopts.Count:
		n, err = strconv.ParseInt(text, 10, 64)
		if err != nil || n < 0 {
			err = errors.New("must be a whole number, without separators")
		}
	case queueopts.Bytes:
		n, err = config.ParseSize(text)
	case queueopts.Millis:
		// A maximum age of 0 would delete entries, although it looks like "no limit".
		if d, err := duration.Parse(strings.TrimSpace(text)); err == nil && d == 0 && v.Min == 0 && v.Flag != "max-age" {
			return "0", nil
		}
		var d time.Duration
		d, err = parseLength(strings.TrimSpace(text))
		n = d.Milliseconds()
	default:
		return display.Text(text), nil
	}
	return display.Text(strconv.FormatInt(n, 10)), err
}
