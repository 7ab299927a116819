CREATE TABLE IF NOT EXISTS job_outbox (
    seq      bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    id       uuid NOT NULL DEFAULT gen_random_uuid(),
    type     text NOT NULL,
    key      text NOT NULL DEFAULT '',
    data     json NOT NULL,
    error    text,       -- why the server rejected the job
    retry_at timestamptz -- when the relay will try it again
);
CREATE INDEX IF NOT EXISTS job_outbox_rejected ON job_outbox (retry_at) WHERE retry_at IS NOT NULL;
CREATE INDEX IF NOT EXISTS job_outbox_rejected_keys ON job_outbox (key) WHERE retry_at IS NOT NULL;
