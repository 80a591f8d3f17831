-- Keyed digests of the first request's headers. Empty for older operations, whose headers are not compared.
ALTER TABLE counterfoil.operation ADD header_digests bytea NOT NULL DEFAULT '';
