import type { JobSummary } from '@themisdb/protocol';
import { withClient, type ConnectionFlags } from '../connection.ts';
import { alignColumns } from '../render/columns.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

interface Flags extends ConnectionFlags {
  readonly cancel?: string;
  readonly json: boolean;
}

const path = '/api/admin/jobs';

export const setupJobs: Setup = (command, terminal) => {
  withUrl(command)
    .option('--cancel <job>', 'cancel a job, such as index-7')
    .option('--json', 'print the jobs as JSON', false)
    .action((flags: Flags) =>
      withClient(flags, terminal, async (client) => {
        const { jobs } =
          flags.cancel === undefined
            ? await client.request<{ jobs: JobSummary[] }>('GET', path)
            : {
                jobs: [
                  await client.request<JobSummary>(
                    'DELETE',
                    `${path}/${encodeURIComponent(flags.cancel)}`,
                  ),
                ],
              };
        terminal.stdout.write(
          flags.json ? `${JSON.stringify({ jobs }, undefined, 2)}\n` : jobsText(jobs),
        );
      }),
    );
};

function jobsText(jobs: readonly JobSummary[]): string {
  if (jobs.length === 0) return 'No job has run yet.\n';
  const rows = jobs.map(({ name, created, state, progress, description, problem }) => [
    name,
    created,
    state,
    progress === undefined ? '' : `${Math.floor(100 * progress.done)} %`,
    problem === undefined ? description : `${description} (${problem})`,
  ]);
  return alignColumns([['job', 'created', 'state', 'progress', 'description'], ...rows]);
}
