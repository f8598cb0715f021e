//! Applies ANSI SGR ("select graphic rendition") sequences to a line's style, using only colours that work in both
//! themes.
//!
//! Each colour is mapped to the closest entry in a small palette. Text can have one of six hues, or grey. Backgrounds
//! can also be black or white. The style sheet defines the palette so that all text is readable on every background.

/// The style of a part of a line.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Style {
    bold: bool,
    dim: bool,
    italic: bool,
    underline: bool,
    strike: bool,
    hidden: bool,
    inverse: bool,
    /// Text colour.
    foreground: Option<Colour>,
    /// Background colour.
    background: Option<Colour>,
}

/// A palette index: 0 to 7 are the standard ANSI colours, and 8 is grey.
type Colour = u8;

const BLACK: Colour = 0;
const WHITE: Colour = 7;
const GREY: Colour = 8;

impl Style {
    /// CSS classes of the style; empty for plain text.
    pub(crate) fn class(self) -> String {
        let flags = [
            (self.bold, "ab"),
            (self.dim, "ad"),
            (self.italic, "ai"),
            (self.underline, "au"),
            (self.strike, "as"),
            (self.hidden, "ah"),
            (self.inverse, "av"),
        ];
        let flags =
            flags.into_iter().filter(|(is_on, _)| *is_on).map(|(_, class)| class.to_owned());
        // Black or white text would be invisible in one of the themes, so it gets the default colour.
        let foreground = self.foreground.filter(|foreground| !matches!(*foreground, BLACK | WHITE));
        let foreground = foreground.map(|foreground| format!("c{foreground}"));
        let background = self.background.map(|background| format!("g{background}"));
        flags.chain(foreground).chain(background).collect::<Vec<_>>().join(" ")
    }

    /// Applies the parameters of one "select graphic rendition" sequence (ECMA-48, 8.3.117). Invalid parameters are
    /// ignored.
    pub(super) fn apply(&mut self, parameters: &str) {
        // Other sequences also end in `m`, such as `ESC [ > 4 m`. They do not set a style.
        if !parameters.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b';' | b':')) {
            return;
        }
        let mut rest = parameters.split(';');
        while let Some(parameter) = rest.next() {
            match parameter.split_once(':') {
                None => self.set(number(parameter), &mut rest),
                Some((name, values)) => self.set_with_sub_parameters(number(name), values),
            }
        }
    }

    fn set<'a>(&mut self, number: Option<u16>, rest: &mut impl Iterator<Item = &'a str>) {
        let Some(number) = number else { return };
        match number {
            0 => *self = Self::default(),
            1 => self.bold = true,
            2 => self.dim = true,
            3 => self.italic = true,
            // 21 is a double underline, which is shown as a single one.
            4 | 21 => self.underline = true,
            7 => self.inverse = true,
            8 => self.hidden = true,
            9 => self.strike = true,
            22 => (self.bold, self.dim) = (false, false),
            23 => self.italic = false,
            24 => self.underline = false,
            27 => self.inverse = false,
            28 => self.hidden = false,
            29 => self.strike = false,
            38 | 48 | 58 => {
                let colour = parse_semicolon_colour(rest);
                self.colour(number, colour);
            }
            39 => self.foreground = None,
            49 => self.background = None,
            30..=37 => self.foreground = from_256(number - 30),
            40..=47 => self.background = from_256(number - 40),
            90..=97 => self.foreground = from_256(number - 90 + 8),
            100..=107 => self.background = from_256(number - 100 + 8),
            _ => {}
        }
    }

    /// Applies a parameter that has colon-separated sub-parameters. ISO 8613-6 writes colours this way (`38:5:196`,
    /// `48:2::255:0:0`), and `4:3` is a wavy underline.
    fn set_with_sub_parameters(&mut self, name: Option<u16>, values: &str) {
        match name {
            Some(4) => self.underline = values != "0",
            Some(name @ (38 | 48)) => {
                let colour = parse_colon_colour(values);
                self.colour(name, colour);
            }
            _ => {}
        }
    }

    /// Sets the text or background colour. Parameter 58 (underline colour) is ignored: underlines always use the text
    /// colour.
    fn colour(&mut self, name: u16, colour: Option<Colour>) {
        match name {
            38 if colour.is_some() => self.foreground = colour,
            48 if colour.is_some() => self.background = colour,
            _ => {}
        }
    }
}

/// The value of a parameter. An empty parameter counts as 0. A number that is too large is invalid.
fn number(text: &str) -> Option<u16> {
    if text.is_empty() { Some(0) } else { text.parse().ok() }
}

/// Reads a colour from the next semicolon-separated parameters, consuming them even if the colour is invalid.
fn parse_semicolon_colour<'a>(rest: &mut impl Iterator<Item = &'a str>) -> Option<Colour> {
    match number(rest.next()?)? {
        5 => from_256(number(rest.next()?)?),
        2 => {
            let parts = [rest.next()?, rest.next()?, rest.next()?];
            from_rgb(parts)
        }
        _ => None,
    }
}

/// Reads a colour from sub-parameters. An optional colour space may come before red, green and blue.
fn parse_colon_colour(values: &str) -> Option<Colour> {
    let values: Vec<&str> = values.split(':').collect();
    match values[..] {
        ["5", colour, ..] => from_256(number(colour)?),
        ["2", red, green, blue] | ["2", _, red, green, blue, ..] => from_rgb([red, green, blue]),
        _ => None,
    }
}

fn from_rgb(parts: [&str; 3]) -> Option<Colour> {
    let [red, green, blue] = parts.map(|part| number(part).and_then(|part| part.try_into().ok()));
    Some(nearest(red?, green?, blue?))
}

/// Maps one of a terminal's 256 colours to the nearest colour in the console's palette. The terminal's colours consist
/// of 16 named colours, a 6×6×6 colour cube, and shades of grey.
fn from_256(colour: u16) -> Option<Colour> {
    let level = |step: u8| if step == 0 { 0 } else { 55 + 40 * step };
    let colour = u8::try_from(colour).ok()?;
    Some(match colour {
        0..=8 => colour,
        9..=15 => colour - 8,
        16..=231 => {
            let index = colour - 16;
            nearest(level(index / 36), level(index / 6 % 6), level(index % 6))
        }
        232..=255 => {
            let grey = 8 + 10 * (colour - 232);
            nearest(grey, grey, grey)
        }
    })
}

/// Maps an RGB colour to a palette colour, based on which of the red, green and blue channels are strongest. If no
/// channel stands out, returns black, white or grey.
fn nearest(red: u8, green: u8, blue: u8) -> Colour {
    let (brightest, darkest) = (red.max(green).max(blue), red.min(green).min(blue));
    if brightest < 64 {
        return BLACK;
    }
    if brightest - darkest < 32 {
        return if brightest >= 192 { WHITE } else { GREY };
    }
    let middle = darkest + (brightest - darkest) / 2;
    let strong = |part: u8| u8::from(part > middle);
    strong(red) | strong(green) << 1 | strong(blue) << 2
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The CSS classes that result from applying `parameters`.
    fn class(parameters: &str) -> String {
        let mut style = Style::default();
        style.apply(parameters);
        style.class()
    }

    #[test]
    fn every_attribute_can_be_set_and_reset() {
        for (set, off, expected) in [
            ("1", "22", "ab"),
            ("2", "22", "ad"),
            ("3", "23", "ai"),
            ("4", "24", "au"),
            ("4:3", "4:0", "au"),
            ("21", "24", "au"),
            ("7", "27", "av"),
            ("8", "28", "ah"),
            ("9", "29", "as"),
            ("31", "39", "c1"),
            ("41", "49", "g1"),
        ] {
            assert_eq!(class(set), expected);
            assert_eq!(class(&format!("{set};{off}")), "", "{set};{off}");
            assert_eq!(class(&format!("{set};0")), "", "{set};0");
            assert_eq!(class(&format!("{set};")), "", "{set};");
        }
        assert_eq!(class("1;2;3;4;7;8;9;33;44"), "ab ad ai au as ah av c3 g4");
    }

    #[test]
    fn the_sixteen_named_colours_map_to_text_and_background_classes() {
        let classes_from = |first: u16| (first..first + 8).map(|number| class(&number.to_string()));
        assert!(classes_from(30).eq(["", "c1", "c2", "c3", "c4", "c5", "c6", ""]));
        assert!(classes_from(90).eq(["c8", "c1", "c2", "c3", "c4", "c5", "c6", ""]));
        assert!(classes_from(40).eq(["g0", "g1", "g2", "g3", "g4", "g5", "g6", "g7"]));
        assert!(classes_from(100).eq(["g8", "g1", "g2", "g3", "g4", "g5", "g6", "g7"]));
    }

    #[test]
    fn indexed_and_rgb_colours_map_to_the_nearest_palette_colour() {
        let near = [1, 9, 8, 15, 196, 46, 21, 208, 226, 51, 231, 16, 235, 240, 255].map(from_256);
        let expected = [1, 1, 8, 7, 1, 2, 4, 3, 3, 6, 7, 0, 0, 8, 7].map(Some);
        assert_eq!(near, expected);
        assert_eq!(
            [nearest(250, 20, 60), nearest(20, 250, 240), nearest(255, 200, 200)],
            [1, 6, 1]
        );
        assert_eq!([nearest(9, 9, 9), nearest(128, 130, 128), nearest(250, 250, 240)], [0, 8, 7]);
    }

    #[test]
    fn colours_are_parsed_in_semicolon_and_colon_syntax() {
        for parameters in [
            "48;5;196",
            "48:5:196",
            "48;2;250;20;60",
            "48:2:250:20:60",
            "48:2::250:20:60",
            "48:2:0:250:20:60:0:1",
        ] {
            assert_eq!(class(parameters), "g1", "{parameters}");
            assert_eq!(class(&parameters.replacen('4', "3", 1)), "c1", "{parameters}");
            assert_eq!(class(&format!("1;{parameters};3")), "ab ai g1", "{parameters}");
        }
        // Underline colours (code 58) are ignored. The numbers that specify the colour must not be mistaken for style
        // codes.
        assert_eq!(class("4;58;5;1"), "au");
        assert_eq!(class("4;58;2;1;3;9"), "au");
        assert_eq!(class("4;58:5:1;3"), "ai au");
    }

    #[test]
    fn malformed_parameters_are_ignored() {
        for parameters in [
            "38",
            "38;5",
            "38;5;256",
            "38;5;999999",
            "38;2;1;2",
            "38;2;300;0;0",
            "38;7",
            "38:5",
            "38:5:300",
            "38:2:1:2",
            "48:",
            "38::5",
            "58;5",
            "1000",
            "99999999",
            ">4;1",
            "?1",
            "1 ",
            "31!",
        ] {
            assert_eq!(class(parameters), "", "{parameters}");
        }
        // Parameters before the invalid one are applied.
        assert_eq!(class("31;38;5;256"), "c1");
        assert_eq!(class("31;48;5"), "c1");
    }
}
