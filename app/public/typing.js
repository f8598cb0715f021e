// Typing begins before the WebAssembly program, or the part with a dialog, has arrived.
(function () {
  var edited = new Set(), typedIn = new WeakSet();
  function isPath(field) { return field.matches("input[data-path]") && field.defaultValue.endsWith("/"); }
  // Browsers put the caret before a prefilled text, but a number is typed over, and a text is continued at its end...
  addEventListener("focusin", function (event) {
    var field = event.target;
    if (!field.matches || !field.matches("input[autofocus]") || field.value !== field.defaultValue || typedIn.has(field)) return;
    if (field.matches("[type=number], [inputmode=decimal]")) field.select();
    else if (field.selectionEnd === 0) field.selectionStart = field.value.length;
  });
  addEventListener("input", function (event) {
    var field = event.target;
    // ...unless a leading slash begins another path than the prefilled folder.
    if (isPath(field) && field.value.startsWith(field.defaultValue + "/")) field.value = field.value.slice(field.defaultValue.length);
    typedIn.add(field);
    if (edited) edited.add(field);
  }, true);
  // Text for a dialog that is still loading goes into its first field. Enter is not kept, since it would confirm what
  // nobody has seen, and nor is what follows Enter or Tab. The page behind gets no keys.
  var ahead = [];
  function awaited() { return document.querySelector("[data-awaited=dialog]"); }
  function catchUp() {
    ahead.splice(0).every(function (edit) {
      return edit && document.activeElement.matches("dialog :is(input, textarea)") && document.execCommand(...edit);
    });
  }
  addEventListener("keydown", function (event) {
    var key = event.key;
    if (!awaited()) return catchUp();
    if (key === "Escape") return awaited().querySelector("button").click();
    if (event.ctrlKey || event.metaKey || !/^(.|Backspace|Enter|Tab)$/.test(key)) return;
    event.preventDefault();
    ahead.push(key === "Backspace" ? ["delete"] : key.length === 1 && ["insertText", false, key]);
  }, true);
  addEventListener("paste", function (event) {
    if (awaited()) ahead.push(["insertText", false, event.clipboardData.getData("text")]);
  });
  addEventListener("focusin", function (event) {
    if (ahead.length && event.target.closest("dialog")) setTimeout(catchUp);
  });
  addEventListener("click", function () { ahead = []; }, true);
  // Hydration resets every field to what the server rendered, so what was typed is entered again.
  window.keepingInput = function (takeOver) {
    var fields = Array.from(edited, function (field) {
      return [field, field.value, field.checked, field.selectionStart, field.selectionEnd];
    });
    edited = null;
    takeOver();
    fields.forEach(function ([field, value, checked, start, end]) {
      field.value = value;
      if ("checked" in field) field.checked = checked;
      if (typeof start === "number") field.setSelectionRange(start, end);
      ["input", "change"].forEach(function (name) { field.dispatchEvent(new Event(name, { bubbles: true })); });
    });
  };
})();
