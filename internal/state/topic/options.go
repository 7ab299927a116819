package topic

// PerShardOptions returns the options of XQ.SET whose limit a topic applies to each shard.
func PerShardOptions[T ~string]() []T { return []T{"MAXINFLIGHT", "RATE", "REFUSE", "REFUSEBYTES"} }
