package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/server/cluster/meta"
)

// Demote makes the cluster reject writes, archive its last file, and become a standby. It blocks until that file is in the archive.
func (s *Standby) Demote(ctx context.Context) error {
	if err := s.beginDemotion(ctx); err != nil {
		return err
	}
	over := until(ctx, func() bool {
		role := s.o.Role.Get().Role
		return role != meta.Demotes && (role != meta.Follows || s.o.Partitions.Follows())
	})
	switch r := s.o.Role.Get(); {
	case r.Role == meta.Follows:
		return nil
	case over != nil:
		return fmt.Errorf("demotion has not finished: the cluster rejects writes and keeps trying to archive the rest of its log: %s",
			cmp.Or(s.o.Archiver.Stats().Trouble, "the archive is behind"))
	case r.Role == meta.Replaced:
		return fmt.Errorf("cluster %s was promoted before this cluster had archived the rest of its log", r.By)
	}
	return errors.New("the cluster was promoted during the demotion")
}

func (s *Standby) beginDemotion(ctx context.Context) error {
	switch r := s.o.Role.Get(); r.Role {
	case meta.Demotes:
		return nil
	case meta.Follows:
		return errors.New("this cluster is already a standby")
	case meta.Replaced:
		return replacedBy(r.By)
	}
	why := s.o.Archiver.DemotionObstacle(ctx)
	if why == "" {
		why = s.whoLacksKey(ctx)
	}
	if why == "" && s.o.Cluster != nil {
		why = s.o.Cluster.StandbyObstacle()
	}
	if why != "" {
		return errors.New("not demoted: " + why)
	}
	r := s.o.Role.Get()
	if r.Role != meta.Leads {
		return meta.ErrStaleStep
	}
	r.Role = meta.Demotes
	if err := s.o.Role.Change(ctx, r, nil); err != nil {
		return fmt.Errorf("demotion not confirmed; it may still take effect: %w", err)
	}
	return nil
}
