import { DatabaseSync } from "node:sqlite";

/** @type {(directory: string) => import("paxoskv").StorageHook} */
export const inSqlite = (directory) => ({ cluster, seat }) => {
  const db = new DatabaseSync(`${directory}/${encodeURIComponent(cluster)}-${seat}.db`);
  db.exec(`PRAGMA busy_timeout = 5000; PRAGMA synchronous = EXTRA; PRAGMA fullfsync = ON;
    CREATE TABLE IF NOT EXISTS openings (n INTEGER PRIMARY KEY);
    CREATE TABLE IF NOT EXISTS log (n INTEGER PRIMARY KEY, entry BLOB)`);
  /** @type {(sql: string) => any[]} */
  const column = (sql) => db.prepare(sql).all().flatMap(Object.values);
  let opening = 0;
  return {
    open: () => (opening = column("INSERT INTO openings DEFAULT VALUES RETURNING n")[0]),
    read: () => column("SELECT entry FROM log ORDER BY n"),
    write(entries, replace) {
      db.exec("BEGIN IMMEDIATE");
      try {
        if (column("SELECT max(n) FROM openings")[0] !== opening) throw new Error("the store was opened again");
        if (replace) db.exec("DELETE FROM log");
        for (const entry of entries) db.prepare("INSERT INTO log (entry) VALUES (?)").run(entry);
        db.exec("COMMIT");
      } finally {
        if (db.isTransaction) db.exec("ROLLBACK");
      }
    },
    close: () => db.close(),
  };
};
