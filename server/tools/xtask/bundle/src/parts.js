// Loads the parts of a split program. The bundler appends this to the program's bindings, after `PACKS`, the names of
// the files, and `PARTS`, which gives the chunks of each part as [pack, start, length].
const [packs, chunks, loadedParts] = [new Map(), new Map(), new Set()];
let program;

const once = (known, key, make) => known.get(key) ?? known.set(key, make()).get(key);
const pause = () => new Promise(resolve => setTimeout(resolve, 1000));

// A proxy may answer with a page of its own, which then must not come from the cache again.
const isCode = bytes => new TextDecoder().decode(bytes.slice(0, 4)) === "\0asm";

async function download(name) {
  for (let cache = "default"; ; cache = "reload", await pause()) {
    const answer = await fetch(new URL(name, import.meta.url), { cache }).catch(() => null);
    const bytes = answer?.ok && await answer.arrayBuffer().catch(() => null);
    const hasArrived = bytes && isCode(bytes);
    if (cache === "reload") document.getElementById("unloaded").hidden = hasArrived;
    if (hasArrived) return bytes;
    if (answer?.status !== 404) continue;
    // An upgraded master has other files. The address names the awaited page or dialog, so a new document shows it.
    while (!document.querySelector("[data-awaited]")) await pause();
    location.reload();
    return new Promise(() => {});
  }
}

async function loadPart(name) {
  await Promise.all(PARTS[name].map(([pack, start, length]) => once(chunks, `${pack} ${start}`, async () => {
    const bytes = await once(packs, pack, () => download(PACKS[pack]));
    await WebAssembly.instantiate(new Uint8Array(bytes, start, length), { __wasm_split: await program });
  })));
  loadedParts.add(name);
}

// What the program calls before it enters a part. For a loaded part it answers at once, on which hydration relies.
function partLoaders() {
  return Object.fromEntries(Object.keys(PARTS).map(name => [`__wasm_split_load_${name}`, (callback, data) => {
    const answer = () => initSync().__indirect_function_table.get(callback)(data, true);
    if (loadedParts.has(name)) answer();
    else loadPart(name).then(answer);
  }]));
}

// Starts the program, and loads meanwhile the parts that the server has rendered. The first attempt compiles while it
// downloads.
export function withParts(start, file) {
  program = start({ module_or_path: file }).catch(() => start({ module_or_path: download(file) }));
  const marks = document.querySelectorAll("[data-part]");
  return Promise.all([program, ...Array.from(marks, mark => loadPart(mark.dataset.part))]);
}
