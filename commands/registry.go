package commands

import "slices"

// List returns the commands of this package and those of datatypes.List, in the order of COMMAND
// and the documentation. It panics without the data types, because a table that lacks them cannot
// replay a log. The remaining commands are in package control.
func List(dataTypes []*Command) []*Command {
	if len(dataTypes) == 0 {
		panic("commands: List needs the commands of package datatypes")
	}
	return slices.Concat(genericCommands(), dataTypes, streamCommands())
}

func genericCommands() []*Command {
	return []*Command{
		// COMMAND, and scripts.
		&command,
		&function,
		&script,
		&eval,
		&evalRO,
		&evalSHA,
		&evalSHARO,
		&fcall,
		&fcallRO,

		// Transactions.
		&discard,
		&exec,
		&multi,
		&unwatch,
		&watch,

		// Databases, and keys of any kind.
		&dbSize,
		&del,
		&exists,
		&expire,
		&expireAt,
		&expireTime,
		&flushAll,
		&flushDB,
		&keys,
		&persist,
		&pexpire,
		&pexpireAt,
		&pexpireTime,
		&pttl,
		&scan,
		&sortKey,
		&sortRO,
		&touch,
		&ttl,
		&typeOf,
		&unlink,
		&copyKey,
		&dump,
		&move,
		&object,
		&randomKey,
		&rename,
		&renameNX,
		&restore,
		&swapDB,
	}
}

func streamCommands() []*Command {
	return []*Command{
		// Streams.
		&xack,
		&xackdel,
		&xadd,
		&xautoclaim,
		&xcfgset,
		&xclaim,
		&xdel,
		&xdelex,
		&xgroup,
		&xidmprecord,
		&xinfo,
		&xlen,
		&xnack,
		&xpending,
		&xrange,
		&xread,
		&xreadgroup,
		&xrevrange,
		&xsetid,
		&xtrim,

		// Consumer groups as work queues.
		&xqAbort,
		&xqRetry,
		&xqAck,
		&xqAlter,
		&xqCancel,
		&xqInfo,
		&xqJob,
		&xqLatest,
		&xqJobs,
		&xqLayout,
		&xqNack,
		&xqPause,
		&xqRange,
		&xqRedrive,
		&xqRestore,
		&xqAppend,
		&xqResume,
		&xqSchedule,
		&xqScheduled,
		&xqSet,
		&xqShards,
		&xqTopic,
		&xqTouch,
		&xqWorkflow,
		&xqTrimmed,
	}
}
