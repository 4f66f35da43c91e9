//! Handles the parts of files that a node must not get, or cannot read.

use tidegate_model::document::{may_have_tests, without_tests};
use tidegate_proto::admin::v1::SourceDocument;

use crate::failure::Failure;

/// Removes tests, which can hold secrets, and the files that have nothing else.
///
/// Fails for an unreadable file that seems to have a test. A node would reject it for the same reason.
pub(crate) fn remove_tests(files: &mut Vec<SourceDocument>) -> Result<(), Failure> {
    let mut errors = Vec::new();
    files.retain_mut(|file| {
        match without_tests(&file.content) {
            Some(rest) if rest.is_empty() => return false,
            Some(rest) => file.content = rest.into_bytes().into(),
            None => {}
        }
        if may_have_tests(&file.content)
            && let Err(violations) = tidegate_check::parse_source(&file.name, &file.content)
        {
            errors.extend(violations.iter().map(ToString::to_string));
        }
        true
    });
    if errors.is_empty() {
        Ok(())
    } else {
        Err(Failure::failed(errors.join("\n")))
    }
}

/// Room in a request for its options, and for the framing of each file.
const OPTIONS_BYTES: usize = 8192;
const FRAMING_BYTES: usize = 16;

/// Fails if the files do not fit into one request.
pub(super) fn check_size(files: &[SourceDocument], bytes_max: usize) -> Result<(), Failure> {
    let bytes = files
        .iter()
        .map(|file| file.name.len() + file.content.len() + FRAMING_BYTES)
        .sum::<usize>()
        + OPTIONS_BYTES;
    if bytes <= bytes_max {
        Ok(())
    } else {
        Err(Failure::failed(format!(
            "the files need {} MiB, and one command takes {} MiB, also with --batch: apply them in parts, each with its own --managed-by if you prune",
            bytes.div_ceil(1 << 20),
            bytes_max >> 20
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(text: &str) -> Result<usize, String> {
        let mut files = vec![SourceDocument {
            name: "a.yaml".to_owned(),
            content: text.to_owned().into(),
        }];
        remove_tests(&mut files).map_err(|failure| failure.to_string())?;
        Ok(files.len())
    }

    #[test]
    fn a_test_with_a_mistake_is_not_sent() {
        let test = "apiVersion: tidegate/v2\nkind: Test\nspec:\n  secrets: {a: hidden}\n  cases: [{expect: {}}]\n";
        assert_eq!(sent(test), Ok(0));
        for (right, wrong) in [("}]", "}"), ("Test", "Tset"), ("/v2", "/v3")] {
            let error = sent(&test.replace(right, wrong)).unwrap_err();
            assert!(
                error.contains("a.yaml") && !error.contains("hidden"),
                "{error}"
            );
        }
        assert_eq!(sent("kind: ["), Ok(1), "the node reports other files");
    }

    #[test]
    fn the_size_limit_counts_the_whole_request() {
        let files = |count: usize, bytes: usize| {
            vec![
                SourceDocument {
                    name: String::new(),
                    content: vec![b' '; bytes].into()
                };
                count
            ]
        };
        check_size(&files(600, 53 << 10), 32 << 20).unwrap();
        let error = check_size(&files(8192, 4095), 32 << 20).unwrap_err();
        assert!(
            error
                .to_string()
                .contains("33 MiB, and one command takes 32 MiB")
        );
    }
}
