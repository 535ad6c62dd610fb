-- table
CREATE TABLE states (role text, name text, claim bigint NOT NULL DEFAULT 1, value json, PRIMARY KEY (role, name));
-- claim
INSERT INTO states (role, name) VALUES ($1, $2)
ON CONFLICT (role, name) DO UPDATE SET claim = states.claim + 1 RETURNING claim, value;
-- save
UPDATE states SET value = $4 WHERE role = $1 AND name = $2 AND claim = $3 RETURNING claim;
