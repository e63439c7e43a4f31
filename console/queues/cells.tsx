import { idOf } from '../api/messages.ts';
import { href } from '../app/navigation.ts';
import { count } from '../format/numbers.ts';

/** Formats a count, and marks it if it is not exact. */
export function estimate(value: number, isApproximate = false): string {
  return isApproximate && value > 0 ? `≈ ${count(value)}` : count(value);
}

/** Shows a count. Zeros are dimmed so that nonzero counts stand out. */
export function Count({ of, isApproximate }: { readonly of: number | null; readonly isApproximate?: boolean }) {
  return of ? estimate(of, isApproximate) : <span className="muted">{of ?? '–'}</span>;
}

interface MessageLinkProps {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/** A link that opens the message on its topic's page. */
export function MessageLink(place: MessageLinkProps) {
  return (
    <a className="message-link" href={href(['topics', place.topic], { message: idOf(place) })}>
      {place.topic} {idOf(place)}
    </a>
  );
}
