//! Tests that all text meets the WCAG 2 minimum contrast ratio of 4.5 in both themes.

/// The style sheet that defines the colour tokens (CSS variables) for both consoles.
const TOKENS: &str = include_str!("../../style/tokens.css");
const PAGES: &str = include_str!("../../style/pages.css");
/// Style sheets that use the colour tokens.
const RULES: [&str; 3] =
    [include_str!("../../style/components.css"), PAGES, include_str!("../../style/apps.css")];

/// Red, green and blue, each from 0 to 1.
type Colour = [f64; 3];

/// Values of a token in the light and in the dark theme.
fn token(name: &str) -> [Colour; 2] {
    let start = format!("--{name}: ");
    let (_, rest) = TOKENS.split_once(&start).unwrap_or_else(|| panic!("no token `{name}`"));
    let value = rest.split(';').next().unwrap_or_default();
    let mut colours = value.split('#').skip(1).map(|hex| {
        let hex = u32::from_str_radix(&hex[..6], 16).unwrap_or_else(|_| panic!("`{name}`: {hex}"));
        [16, 8, 0].map(|shift| f64::from((hex >> shift) & 0xff) / 255.0)
    });
    let light = colours.next().unwrap_or_else(|| panic!("the token `{name}` has no colour"));
    [light, colours.next().unwrap_or(light)]
}

fn luminance(colour: Colour) -> f64 {
    let linear =
        colour.map(|c| if c <= 0.040_45 { c / 12.92 } else { ((c + 0.055) / 1.055).powf(2.4) });
    0.2126 * linear[0] + 0.7152 * linear[1] + 0.0722 * linear[2]
}

fn contrast(a: Colour, b: Colour) -> f64 {
    let (a, b) = (luminance(a), luminance(b));
    (a.max(b) + 0.05) / (a.min(b) + 0.05)
}

/// Asserts that two colour tokens have enough contrast for text.
fn assert_readable(foreground: &str, background: &str) {
    for ((foreground_value, background_value), theme) in
        token(foreground).into_iter().zip(token(background)).zip(["light", "dark"])
    {
        let contrast = contrast(foreground_value, background_value);
        assert!(
            contrast >= 4.5,
            "--{foreground} on --{background}: {contrast:.2} in the {theme} theme"
        );
    }
}

#[test]
fn text_has_enough_contrast_on_every_background() {
    let statuses = ["ok", "info", "warn", "danger", "neutral", "violet"];
    let foregrounds = ["text", "text-2", "text-3", "accent", "accent-hover"];
    let backgrounds = ["bg", "surface", "surface-2", "surface-3", "overlay", "selected", "well"];
    for background in backgrounds {
        foregrounds
            .iter()
            .chain(&statuses)
            .for_each(|foreground| assert_readable(foreground, background));
    }
    for status in statuses {
        for foreground in ["text", "text-2", status] {
            assert_readable(foreground, &format!("{status}-tint"));
        }
    }
    for (foreground, background) in [
        ("accent-on", "accent"),
        ("accent-on", "accent-hover"),
        ("surface", "text"),
        ("ink-text", "ink"),
        ("ink-text-2", "ink"),
        ("ink-text-2", "ink-2"),
        ("text", "mark"),
    ] {
        assert_readable(foreground, background);
    }
}

#[test]
fn only_exempt_selectors_reduce_opacity() {
    // Exempt from the contrast rule: icons, illustrations, disabled controls, and log output with the ANSI "dim"
    // attribute.
    let exempt = [".i {", ".d {", "::before {", "[disabled]", "-a {", ".a {", ".ad {"];
    for rules in RULES {
        for (before, after) in rules.match_indices("opacity: .").map(|(at, _)| rules.split_at(at)) {
            let selector = before.rsplit(['}', ';']).find(|part| part.contains('{')).unwrap_or("");
            assert!(
                exempt.iter().any(|pattern| selector.contains(pattern)),
                "`{}` has {}",
                selector.trim(),
                &after[..12]
            );
        }
    }
}

/// The colour tokens that the style sheet assigns to `property`, in rules such as `.c1 { --fg: var(--danger); }`.
fn tokens_of(property: &str) -> Vec<&'static str> {
    let log = PAGES.lines().skip_while(|line| !line.contains(".log .lines { .c1")).take(2);
    let rules = log.flat_map(|line| line.split('}'));
    let values = rules.filter_map(|rule| rule.split_once(&format!("--{property}: var(--")));
    values.filter_map(|(_, value)| value.split(')').next()).collect()
}

#[test]
fn every_colour_of_a_log_is_readable_on_every_background() {
    let (mut foregrounds, mut backgrounds) = (tokens_of("fg"), tokens_of("back"));
    assert_eq!((foregrounds.len(), backgrounds.len()), (7, 8), "{foregrounds:?} {backgrounds:?}");
    // Add the default text and background colours. Inverse video needs no separate check, because it only swaps the two
    // colours of a pair.
    foregrounds.push("text");
    backgrounds.push("well");
    for foreground in &foregrounds {
        backgrounds.iter().for_each(|background| assert_readable(foreground, background));
    }
}
