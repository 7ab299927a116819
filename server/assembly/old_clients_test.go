package assembly

import (
	"testing"

	"github.com/millrace-io/millrace/server/servertest"
)

func TestOldClientsGetTheFieldsOfRedis7(t *testing.T) {
	onTopic(t, func(t *testing.T, p *process, c *servertest.Client) {
		const reads = `
			XINFO STREAM s => first-entry-id 0-0 groups
			XINFO STREAM t FULL => first-entry-id 0-0 entries.*pel-count 0 pending
			XINFO STREAM missing => no such key
			ACL LOG => lib-ver=\S* entry-id
			MULTI
			XINFO STREAM s FULL
			CLIENT INFO
			EXEC => first-entry-id 0-0 entries.*pel-count 0 pending.*lib-ver=\n
			EVAL return(redis.call('XINFO','STREAM',KEYS[1])) 1 s => idmp-duration`
		c.Must(t, "XGROUP CREATE s g 0 MKSTREAM")
		c.Must(t, "ACL SETUSER app on >x ~* +@all -client|setinfo")
		dial(t, p).Expect(t, `
			AUTH app x
			CLIENT SETINFO LIB-NAME go-redis(,go1.22.1) => NOPERM
			CLIENT SETINFO LIB-VER 9.7.3 => NOPERM`+reads)
		c.Expect(t, "XINFO STREAM s => idmp-duration")
		c.Must(t, "CONFIG SET legacy-client-replies yes")
		c.Expect(t, reads+`
			MILLRACE PROXY
			XINFO STREAM s => idmp-duration`)
	})
}
