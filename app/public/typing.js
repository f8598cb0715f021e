// Typing begins before the WebAssembly program, or the part with a dialog, has arrived.
(function () {
  var edited = new Set();
  function isPath(field) { return field.matches("input[data-path]") && field.defaultValue.endsWith("/"); }
  // Browsers put the caret before a prefilled text, but it is continued at its end...
  addEventListener("focusin", function (event) {
    var field = event.target;
    if (field.matches && field.matches("input[autofocus]") && field.value === field.defaultValue && field.selectionEnd === 0) field.selectionStart = field.value.length;
  });
  addEventListener("input", function (event) {
    var field = event.target;
    // ...unless a leading slash begins another path than the prefilled folder.
    if (isPath(field) && field.value.startsWith(field.defaultValue + "/")) field.value = field.value.slice(field.defaultValue.length);
    if (edited) edited.add(field);
  }, true);
  // Text for a dialog that is still loading goes into its first field. Enter is not kept, since it would confirm what
  // nobody has seen, and nor is what follows Enter or Tab.
  var ahead = [];
  function catchUp() {
    var keys = ahead.splice(0), field = document.activeElement;
    if (!field.matches("dialog input, dialog textarea")) return;
    keys.every(function (key) {
      return key === "Backspace" ? document.execCommand("delete") : key.length === 1 && document.execCommand("insertText", false, key);
    });
  }
  addEventListener("keydown", function (event) {
    if (!document.querySelector("[data-awaited=dialog]")) return catchUp();
    if (event.ctrlKey || event.metaKey || !/^(.|Backspace|Enter|Tab)$/.test(event.key)) return;
    // Tab still moves, so that a download that never ends does not trap the keyboard.
    if (ahead.includes("Tab")) return;
    if (event.key !== "Tab") event.preventDefault();
    ahead.push(event.key);
  }, true);
  addEventListener("focusin", function (event) {
    if (ahead.length && event.target.closest("dialog")) setTimeout(catchUp);
  });
  addEventListener("pointerdown", function () { ahead = []; });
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
