/** Entry point for worker threads. The build bundles it into a single file. */

import { trimZstd } from '../protocol/records/compression/zstd.ts';
import { jobErrors, jobs } from './broker/log/jobs.ts';
import { serveJobs } from './common/platform/workers/worker-host.ts';
import { messageText } from './services/records/messages/message-texts.ts';
import { recordText } from './services/records/messages/rest-proxy-records.ts';

serveJobs([...jobs, messageText.job, recordText.job], jobErrors, trimZstd);
