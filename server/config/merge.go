package config

import (
	"errors"

	"github.com/spf13/pflag"
	"github.com/spf13/viper"
	"go.yaml.in/yaml/v3"
)

// defaultText is the type of a default among the merged values.
type defaultText string

// merge combines flags, environment, file and defaults. The type of a merged value shows its source:
// string for a flag or a variable, *yaml.Node for the file, and defaultText.
//
// viper does not read the file itself, because it accepts a second document, octal numbers, and one
// name twice in different case.
func merge(flags *pflag.FlagSet, file map[string]*yaml.Node) (*viper.Viper, error) {
	merged := viper.New()
	merged.AllowEmptyEnv(true) // an empty password is a value
	values := make(map[string]any, len(file))
	for name, value := range file {
		values[name] = value
	}
	errs := []error{merged.MergeConfigMap(values)}
	for i := range settings {
		s := &settings[i]
		merged.SetDefault(s.Name, defaultText(s.Default))
		errs = append(errs, merged.BindEnv(s.Name, s.EnvName()))
		if flag := flags.Lookup(s.Name); flag != nil {
			errs = append(errs, merged.BindFlagValue(s.Name, textFlag{flag}))
		}
	}
	return merged, errors.Join(errs...)
}

// textFlag implements viper.FlagValue. It hides the flag's type: viper would convert the text to that
// type, and turn an invalid number into 0.
type textFlag struct{ flag *pflag.Flag }

func (f textFlag) Name() string        { return f.flag.Name }
func (f textFlag) HasChanged() bool    { return f.flag.Changed }
func (f textFlag) ValueString() string { return f.flag.Value.String() }
func (textFlag) ValueType() string     { return "string" }
