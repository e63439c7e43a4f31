import type { GroupDetails } from '../api/groups.ts';
import { href } from '../app/navigation.ts';
import { SuggestedCommands } from '../parts/suggested-commands.tsx';

export function LeftOverOffsets({ leftOver }: Pick<GroupDetails, 'leftOver'>) {
  if (leftOver.length === 0) return null;
  return (
    <section className="part">
      <h2>Left-over offsets</h2>
      {leftOver.map(({ topic, commands }) => (
        <div key={topic}>
          <p>
            The group no longer reads{' '}
            <a className="wraps" href={href(['topics', topic])}>
              {topic}
            </a>
            , so its offsets there do not count.
          </p>
          <SuggestedCommands commands={commands} />
        </div>
      ))}
    </section>
  );
}
