//! A row of cells as HTML.
//!
//! Invariant: a program's output reaches the page only as escaped text, and as the numbers of colours.

use avt::{Cell, Color, Pen, Rgb, Row};

/// Ends with a newline unless the line goes on in the next row, so that the text of the rows is the text to copy.
pub(crate) fn html(row: &Row) -> String {
    let is_shown =
        |cell: &Cell| row.wraps_to_next() || cell.char() != ' ' || !cell.pen().is_default();
    let length = row.cells().iter().rposition(is_shown).map_or(0, |last| last + 1);
    let mut html = String::new();
    for run in row.cells()[..length].chunk_by(|left, right| left.pen() == right.pen()) {
        let pen = Some(run[0].pen()).filter(|pen| !pen.is_default());
        html.extend(pen.map(|pen| format!("<span style=\"{}\">", style(pen))));
        let cells: Vec<_> = run.iter().filter(|cell| cell.width() > 0).collect();
        for piece in cells.chunk_by(|left, right| is_square(left) && is_square(right)) {
            write(piece, &mut html);
        }
        html.extend(pen.map(|_| "</span>"));
    }
    html.extend((!row.wraps_to_next()).then_some('\n'));
    html
}

/// Whether the character is one em wide in every font, as those of Chinese are. Such neighbours can share an element.
fn is_square(cell: &Cell) -> bool {
    cell.width() == 2 && matches!(cell.char(), '\u{3000}'..='\u{9fff}' | '\u{ff01}'..='\u{ff60}')
}

fn write(piece: &[&Cell], html: &mut String) {
    match piece[0].char() {
        '<' => html.push_str("&lt;"),
        '&' => html.push_str("&amp;"),
        plain @ ' '..='~' => html.push(plain),
        // It may come from another font, so it gets a box as wide as its cells.
        _ => {
            let text: String = piece.iter().map(|cell| cell.char()).collect();
            let class = if is_square(piece[0]) { " class=square" } else { "" };
            let width = piece.len() * usize::from(piece[0].width());
            html.push_str(&format!("<i{class} style=width:{width}ch>{text}</i>"));
        }
    }
}

/// The colours of the text and behind it. All of the theme's colours but black are light, so two would not be readable.
fn colours(pen: &Pen) -> (Option<String>, Option<String>) {
    use Color::Indexed;
    let (mut ink, mut paper) = (pen.foreground(), pen.background());
    if pen.is_inverse() {
        (ink, paper) = (paper.or(Some(Indexed(0))), ink.or(Some(Indexed(7))));
    }
    match (ink, paper) {
        (Some(Indexed(0)), None) => (Some(colour(Indexed(8))), None),
        (None | Some(Indexed(1..16)), Some(light @ Indexed(1..16))) if ink != paper => {
            (ink.map(colour), Some(format!("color-mix(in srgb,{} 30%,#000)", colour(light))))
        }
        _ => (ink.map(colour), paper.map(colour)),
    }
}

fn style(pen: &Pen) -> String {
    let (ink, paper) = colours(pen);
    let mut style = String::new();
    style.extend(ink.map(|it| format!("color:{it};")));
    style.extend(paper.map(|it| format!("background:{it};")));
    let traits = [
        (pen.is_bold(), "font-weight:700;"),
        (pen.is_faint(), "opacity:.7;"),
        (pen.is_italic(), "font-style:italic;"),
        (pen.is_underline(), "text-decoration:underline;"),
        (pen.is_strikethrough(), "text-decoration:line-through;"),
    ];
    style.extend(traits.into_iter().filter_map(|(is_set, rule)| is_set.then_some(rule)));
    style
}

/// xterm's 256 colours are 16 of the theme, a cube of 6 × 6 × 6, and 24 greys.
fn colour(colour: Color) -> String {
    let level = |step: u8| [0, 95, 135, 175, 215, 255][usize::from(step % 6)];
    let [r, g, b] = match colour {
        Color::Indexed(index @ 0..16) => return format!("var(--t{index})"),
        Color::Indexed(index @ 16..232) => [36, 6, 1].map(|unit| level((index - 16) / unit)),
        Color::Indexed(index) => [8 + 10 * (index - 232); 3],
        Color::RGB(Rgb { r, g, b }) => [r, g, b],
    };
    format!("#{r:02x}{g:02x}{b:02x}")
}

#[cfg(test)]
mod tests {
    #[test]
    fn text_stays_text_and_keeps_its_colours_and_widths() {
        for (output, expected) in [
            ("<b>&lt;  ", "&lt;b>&amp;lt;\n"),
            ("世界é", "<i class=square style=width:4ch>世界</i><i style=width:1ch>é</i>\n"),
            (
                "\x1b[42ma",
                "<span style=\"background:color-mix(in srgb,var(--t2) 30%,#000);\">a</span>\n",
            ),
            ("wraps at  here", "wraps at  "),
            ("\x1b[1;31ma\x1b[mb", "<span style=\"color:var(--t1);font-weight:700;\">a</span>b\n"),
            (
                "\x1b[38;5;208;48;5;255ma",
                "<span style=\"color:#ff8700;background:#eeeeee;\">a</span>\n",
            ),
            (
                "\x1b[7;38;2;1;2;3m ",
                "<span style=\"color:var(--t0);background:#010203;\"> </span>\n",
            ),
        ] {
            let mut terminal = avt::Terminal::new(10, 2).unwrap();
            terminal.feed(output);
            assert_eq!(super::html(terminal.screen().row(0).unwrap()), expected);
        }
    }
}
