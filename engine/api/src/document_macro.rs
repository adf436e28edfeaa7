//! The macro that declares a JSON document of the API.

/// Adds the derives that every document needs.
macro_rules! documents {
    ($($item:item)+) => {
        $(#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
        #[derive(schemars::JsonSchema)]
        $item)+
    };
}
