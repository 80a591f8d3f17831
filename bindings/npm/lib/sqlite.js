/*
 * The journal's database.
 *
 * A transaction is a list of statements, [sql, ...values], and gives the rows of each. So nothing can
 * be decided in its middle: read first, and then change a row only where it is still as it was seen.
 */
import {DatabaseSync} from 'node:sqlite';

const BUSY_MS = 10_000;

export class Sqlite {
	constructor(path) {
		this.db = new DatabaseSync(path, {timeout: BUSY_MS});
		this.db.exec('PRAGMA synchronous = EXTRA; PRAGMA foreign_keys = ON; PRAGMA trusted_schema = OFF');
	}

	transact(statements) {
		this.db.exec('BEGIN IMMEDIATE');
		try {
			const rows = statements.map(([sql, ...values]) => this.db.prepare(sql).all(...values));
			this.db.exec('COMMIT');
			return rows;
		} catch (error) {
			try {
				this.db.exec('ROLLBACK');
			} catch {
				// SQLite has rolled back by itself
			}
			throw error;
		}
	}

	close() {
		this.db.close();
	}
}
