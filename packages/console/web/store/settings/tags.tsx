import { Badge, Button, Name } from '../../components/basics.js';
import { TagFields, type Tags, tagsOf } from '../tag-fields.js';
import { edit, type SectionProps, SettingCard, type Shown } from './change.js';

const MAX_TAGS = 50;

function editTags(shown: Shown<Tags>): void {
  edit(shown, {
    title: `The tags of ${shown.bucket}`,
    body: <TagFields tags={shown.value} max={MAX_TAGS} />,
    changeOf: (fields) => ({ action: 'setTags', tags: tagsOf(fields, shown.value) }),
  });
}

export const TagsCard = (props: SectionProps<Tags>) => (
  <SettingCard
    title="Tags"
    {...props}
    actions={(shown) => <Button label="Edit" onClick={() => editTags(shown)} />}
  >
    {({ value }) => (
      <p class="line chips">
        {value.length === 0 && 'There are none.'}
        {value.map(([name, text]) => (
          <Badge key={name}>
            <Name text={`${name}: ${text}`} />
          </Badge>
        ))}
      </p>
    )}
  </SettingCard>
);
