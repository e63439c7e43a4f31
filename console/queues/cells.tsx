import { idOf } from '../api/messages.ts';
import { href } from '../app/navigation.ts';
import { count } from '../format/numbers.ts';

/** Shows a count. Zeros are dimmed so that nonzero counts stand out. */
export function Count({ of }: { readonly of: number | null }) {
  return of ? count(of) : <span className="muted">{of ?? '–'}</span>;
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
