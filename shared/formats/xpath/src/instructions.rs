//! Names of the XSLT instructions, which the function `element-available` reports.

/// The instructions that are supported.
const INSTRUCTIONS: &[&str] = &[
    "apply-templates",
    "attribute",
    "call-template",
    "choose",
    "comment",
    "copy",
    "copy-of",
    "element",
    "for-each",
    "if",
    "message",
    "number",
    "processing-instruction",
    "text",
    "value-of",
    "variable",
];

/// Whether an element of XSLT is an instruction that is supported.
pub fn is_instruction(local: &str) -> bool {
    INSTRUCTIONS.contains(&local)
}
