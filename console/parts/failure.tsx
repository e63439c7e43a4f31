import { Button } from '@mantine/core';
import { ApiError } from '../api/request.ts';

interface FailureProps {
  readonly failure: Error;
  readonly retry?: (() => void) | undefined;
}

/** An inline error message. The rest of the page keeps working. */
export function Failure({ failure, retry }: FailureProps) {
  const status = failure instanceof ApiError ? failure.status : undefined;
  const isFinal = status === 403 || status === 404;
  return (
    <div className="failure" role="alert">
      {/* Do not capitalize the message, because many broker messages start with a topic name. */}
      <p>{status === 403 ? `You are not authorized: ${failure.message}` : failure.message}</p>
      {retry !== undefined && !isFinal && (
        <Button variant="default" onClick={retry}>
          Try again
        </Button>
      )}
    </div>
  );
}
