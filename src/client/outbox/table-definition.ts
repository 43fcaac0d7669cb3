import type { TableNames } from "./table-names.ts";

/**
 * Returns one SQL statement that creates an outbox unless it exists. It takes no lock on an existing one, so every
 * process can run it when it starts.
 */
export const tableDefinition = ({
  records,
  state,
  orderFunction,
  local,
  topicPrefix,
}: TableNames): string => `DO $outbox$
BEGIN
  IF to_regclass('${state}') IS NOT NULL THEN RETURN; END IF;
  BEGIN
    -- One row, which only relays change.
    CREATE TABLE ${state} (
      only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row),
      ticket_topic text NOT NULL,
      -- The number of the newest delivery. While it is open, the next three columns describe it.
      delivery bigint NOT NULL DEFAULT 0,
      record_ids bigint[],
      ticket bigint,
      ticket_topic_id text,
      relay text,
      lease_until timestamptz NOT NULL DEFAULT '-infinity'
    );
  EXCEPTION WHEN duplicate_table OR duplicate_object OR unique_violation THEN
    -- Another process has created the outbox meanwhile.
    RETURN;
  END;
  INSERT INTO ${state} (ticket_topic) VALUES ('${topicPrefix}' || right(gen_random_uuid()::text, 12));

  CREATE TABLE ${records} (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    -- The order of delivery. The trigger below draws it again at the commit.
    position bigint GENERATED ALWAYS AS IDENTITY,
    topic text NOT NULL,
    partition integer,
    key bytea,
    value bytea,
    headers json NOT NULL,
    job json,
    timestamp_ms bigint NOT NULL,
    created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    delivered_at timestamptz,
    -- Set while Quire refuses the record.
    error text,
    retry_at timestamptz
  );
  CREATE INDEX ${local("_pending")} ON ${records} (position) WHERE delivered_at IS NULL;
  CREATE INDEX ${local("_delivered")} ON ${records} (delivered_at) WHERE delivered_at IS NOT NULL;
  CREATE INDEX ${local("_refused")} ON ${records} (retry_at) WHERE retry_at IS NOT NULL;

  -- The row is found by its address: a scan of the table or an index would make serializable writers conflict.
  CREATE OR REPLACE FUNCTION ${orderFunction}() RETURNS trigger LANGUAGE plpgsql SET enable_seqscan = off AS $order$
  BEGIN
    EXECUTE format('UPDATE %I.%I SET position = DEFAULT WHERE ctid = $1', TG_TABLE_SCHEMA, TG_TABLE_NAME) USING NEW.ctid;
    RETURN NULL;
  END $order$;
  CREATE CONSTRAINT TRIGGER ${local("_order")} AFTER INSERT ON ${records}
    DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION ${orderFunction}();
END $outbox$;
`;
