// Prints Graphile Worker's rate for one workload of the `tasks` benchmark:
// `node jobs.js URL (live | drain) (empty | result) JOBS`.
// With `live`, each job is added in the statement that updates its row. With `result`, the job updates that row again, as a task's result does.

import { Logger, run, runMigrations } from "graphile-worker";
import pg from "pg";

const ROWS = 1000;
const CALLERS = 256;
const [connectionString, workload, work, count] = process.argv.slice(2);
const jobs = Number(count);
const logger = new Logger(() => () => {});
const pool = new pg.Pool({ connectionString, max: 24 });

const UPDATE = "UPDATE tallies SET total = total + 1 WHERE id = $1";
const ADD = `WITH changed AS (${UPDATE} RETURNING id)
  SELECT (graphile_worker.add_job('empty', json_build_object('id', id))).id FROM changed`;

await pool.query(`
  DROP SCHEMA IF EXISTS graphile_worker CASCADE;
  DROP TABLE IF EXISTS tallies;
  CREATE TABLE tallies (id int PRIMARY KEY, total bigint NOT NULL DEFAULT 0);
  INSERT INTO tallies SELECT generate_series(0, ${ROWS - 1})`);
await runMigrations({ connectionString, logger });

let added = 0;
let handled = 0;
/** @type {PromiseWithResolvers<void>} */
const done = Promise.withResolvers();

/** @returns {Promise<void>} */
async function addAll() {
  /** @returns {Promise<void>} */
  const caller = async () => {
    while (added < jobs) await pool.query({ name: "add", text: ADD, values: [added++ % ROWS] });
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
}

/**
 * @param {{ id: number }} payload
 * @returns {Promise<void>}
 */
async function empty({ id }) {
  if (work === "result") await pool.query({ name: "update", text: UPDATE, values: [id] });
  if (++handled === jobs) done.resolve();
}

if (workload === "drain") {
  await pool.query(`
    SELECT count(graphile_worker.add_job('empty', json_build_object('id', n % ${ROWS}))) FROM generate_series(1, ${jobs}) n;
    ANALYZE graphile_worker._private_jobs`);
  added = jobs;
}
const batching = { localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 };
const preset = { worker: { concurrentJobs: 64, ...batching } };
const runner = await run({ connectionString, logger, taskList: { empty }, preset });
const began = performance.now();
await addAll();
await done.promise;
await runner.stop();
console.log((1000 * jobs) / (performance.now() - began));
await pool.end();
