import { useData, withBase } from 'vitepress';
import DefaultTheme from 'vitepress/theme';
import { h, onMounted, ref, watch } from 'vue';
import './style.css';

let diagrams = 0;
let loading;

/** Loads Mermaid's own bundle on first use. Bundling it with the site would add minutes to the build. */
function loadMermaid() {
  loading ??= new Promise((resolve, reject) => {
    const script = { src: withBase('/mermaid.min.js'), onload: () => resolve(window.mermaid), onerror: reject };
    document.head.append(Object.assign(document.createElement('script'), script));
  });
  return loading;
}

/** Renders a Mermaid code block. */
const Diagram = {
  props: ['source'],
  setup(props) {
    const { isDark } = useData();
    const svg = ref('');
    async function render() {
      const mermaid = await loadMermaid();
      mermaid.initialize({ startOnLoad: false, theme: isDark.value ? 'dark' : 'neutral' });
      ({ svg: svg.value } = await mermaid.render(`diagram-${diagrams++}`, decodeURIComponent(props.source)));
    }
    onMounted(() => watch([isDark, () => props.source], render, { immediate: true }));
    return () => h('div', { class: 'diagram', tabindex: 0, innerHTML: svg.value });
  },
};

export default {
  extends: DefaultTheme,
  enhanceApp: ({ app }) => app.component('Diagram', Diagram),
};
