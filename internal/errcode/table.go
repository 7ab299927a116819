package errcode

// Retry is when the same command can succeed.
type Retry string

// The values of Retry, as the reference page shows them.
const (
	Never    Retry = "no"
	Soon     Retry = "soon"     // after a restart or a failover
	Later    Retry = "later"    // after an operator or a consumer has acted
	Redirect Retry = "redirect" // at the address in the reply
	Depends  Retry = "depends"  // on an error that the reply may omit
)

// Rule is how a client reacts to a code.
type Rule struct {
	Code       Code
	Retry      Retry
	MayHaveRun bool // only a command that is safe to repeat may be retried
	Reconnect  bool // another node, or the next server at this address, may accept the command
	RedisOnly  bool // Millrace never sends it
}

// Table lists the codes after which a retry can succeed.
var Table = []Rule{
	{Code: Uncertain, Retry: Soon, Reconnect: true, MayHaveRun: true},
	{Code: ClusterDown, Retry: Soon, Reconnect: true},
	{Code: Loading, Retry: Soon, Reconnect: true},
	{Code: TryAgain, Retry: Soon, Reconnect: true},
	{Code: MaxClients, Retry: Soon, Reconnect: true},
	{Code: ReadOnly, Retry: Later, Reconnect: true},
	{Code: OOM, Retry: Later},
	{Code: Misconf, Retry: Later},
	{Code: Full, Retry: Later},
	{Code: Rate, Retry: Later},
	{Code: Moved, Retry: Redirect},
	{Code: ExecAbort, Retry: Depends},
	{Code: MasterDown, Retry: Soon, Reconnect: true, RedisOnly: true},
	{Code: Busy, Retry: Soon, RedisOnly: true},
	{Code: NoReplicas, Retry: Later, RedisOnly: true},
	{Code: Ask, Retry: Redirect, RedisOnly: true},
}

// RuleOf returns the rule for an error reply. It does not cover a lost connection, after which a
// command may have run too.
func RuleOf(err error) Rule {
	for _, rule := range Table {
		if Is(err, rule.Code) {
			return rule
		}
	}
	return Rule{Retry: Never}
}
