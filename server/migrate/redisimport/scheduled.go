package redisimport

import "github.com/millrace-io/millrace/rdb"

// Scheduled holds the XQ.SCHEDULE commands of an export, which an RDB file can't represent.
type Scheduled struct {
	byStream map[dbKey][]command
	withCron map[dbKey]bool
}

// Add stores a command.
func (s *Scheduled) Add(database int, args [][]byte) error {
	if s.byStream == nil {
		s.byStream = map[dbKey][]command{}
		s.withCron = map[dbKey]bool{}
	}
	stream := dbKey{database, string(args[1])}
	s.byStream[stream] = append(s.byStream[stream], newCommand(database, args))
	if string(args[3]) == "CRON" {
		s.withCron[stream] = true
	}
	return nil
}

// has reports whether a key has scheduled entries. s may be nil.
func (s *Scheduled) has(k *rdb.FileKey) bool {
	return s != nil && s.byStream[dbKey{k.Database, string(k.Name)}] != nil
}

// putWith writes a key and then its scheduled entries, unless the node keeps an existing key of that name. s may be nil.
func (s *Scheduled) putWith(l *Loader, k *rdb.FileKey, m measured) error {
	if !s.has(k) {
		return l.putKey(k, m)
	}
	if skip, err := l.keepsExisting(k.Database, string(k.Name)); skip || err != nil {
		return err
	}
	if err := l.putKey(k, m); err != nil {
		return err
	}
	if err := l.wait(); err != nil { // after a rejected key, the entries would go to the existing one
		return err
	}
	for _, c := range s.byStream[dbKey{k.Database, string(k.Name)}] {
		if err := l.send(c.call(), nil); err != nil {
			return err
		}
	}
	return nil
}
